/**
 * HAProxy's conditions for what a browser is loading. Browsers send Sec-Fetch-Dest only over HTTPS and to localhost, and a cache
 * may drop it. Then the other headers and the path must do.
 */
const CODE_ENDINGS = '.js .mjs .css';
const OTHER_ENDINGS = '.wasm .map .woff .woff2 .png .jpg .jpeg .gif .svg .webp .avif .ico';

/** Defines the ACLs that the conditions below use. */
export const ASSET_ACL_LINES = [
  '  acl loads_page req.fhdr(sec-fetch-dest) -m str document iframe frame',
  '  acl loads_page req.fhdr(accept) -m beg text/html',
  "  acl loads_file req.fhdr(sec-fetch-dest) -m reg '^(?!(empty|websocket)$)'",
  `  acl loads_file path -i -m end ${CODE_ENDINGS} ${OTHER_ENDINGS}`,
  '  acl loads_code req.fhdr(sec-fetch-dest) -m str script style worker sharedworker',
  `  acl loads_code path -i -m end ${CODE_ENDINGS}`,
];

/** A request that a page's own script makes is neither a page nor an asset, whatever it accepts. */
export const IS_PAGE = 'loads_page !{ req.fhdr(sec-fetch-dest) -m str empty }';
export const IS_ASSET = 'loads_file !loads_page';
/** An asset that is a script or a style sheet. */
export const IS_CODE = 'loads_code';
