/**
 * Decodes percent-encoding in HAProxy, with the same result as an instance gets in Node. HAProxy's own `url_dec` is fast, but it reads `+` as
 * a space after any `?`, and version 3.4 fails on `%00`. A Lua script decodes such text instead.
 */

/** The script's file name, next to the configuration. */
export const DECODING_SCRIPT_FILE = 'percent-decoding.lua';

/** A line for the `global` section. */
export const DECODING_SCRIPT_LINE = `  lua-load ${DECODING_SCRIPT_FILE}`;

/** A converter that fails on invalid percent-encoding. */
export const DECODE = 'lua.decode';
/** A converter that keeps invalid percent-encoding, and decodes the rest. */
export const DECODE_LENIENTLY = 'lua.decode_leniently';
/** Like that, but three times, because a service may decode again what its server has decoded. */
export const DECODE_REPEATEDLY = 'lua.decode_repeatedly';

/** The script, for HAProxy's Lua 5.3. A converter fails by returning nothing. */
export const DECODING_SCRIPT = `-- Decodes percent-encoding.
-- The bytes are remembered, so that a long text costs no call for each escape.
local bytes = setmetatable({}, { __index = function(known, hex)
  known[hex] = string.char(tonumber(hex, 16))
  return known[hex]
end })
local function decode(text) return (text:gsub("%%(%x%x)", bytes)) end

core.register_converters("decode_leniently", decode)
core.register_converters("decode_repeatedly", function(text) return decode(decode(decode(text))) end)
core.register_converters("decode", function(text)
  if not text:gsub("%%%x%x", ""):find("%", 1, true) then return decode(text) end
end)
`;

/**
 * Returns the rules that decode one variable into another, which keeps its value if the encoding is invalid.
 * @param isForm whether `+` is a space
 */
export function decodingRules(from: string, to: string, isForm: boolean): string[] {
  const needsScript = `{ var(${from}) -m sub %00 ? }`;
  const spaces = isForm ? ['regsub([+],%20,g)'] : [];
  return [
    `http-request set-var(${to}) var(${from}),url_dec(${Number(isForm)}) unless ${needsScript}`,
    `http-request set-var(${to}) '${[`var(${from})`, ...spaces, DECODE].join(',')}' if ${needsScript}`,
  ];
}
