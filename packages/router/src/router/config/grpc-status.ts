/**
 * Reads the status of a gRPC call during a canary. It is a header if the call fails at once, and otherwise a trailer, which only
 * HAProxy's `internal` fetches can read, and only while it is in the buffer. So the response is held back for a moment.
 */
export const GRPC_SCRIPT_FILE = 'grpc-status.lua';
export const GRPC_SCRIPT_LINE = `  lua-load ${GRPC_SCRIPT_FILE}`;

/** The longest that the headers wait for a message, and that the first message waits for the trailers. */
const WAIT_MS = { message: 500, trailers: 50 } as const;
const POLL_MS = 2;
/** The trailers of a longer response may not fit into the buffer. */
const MOST_BYTES = 8_192;

/** These set `txn.grpc`. */
export const GRPC_STATUS_LINES = [
  '  http-response set-var(txn.grpc) res.hdr_val(grpc-status)',
  '  http-response lua.grpc-status if { res.hdr(content-type) -m beg application/grpc } !{ var(txn.grpc) -m found }',
];

export const GRPC_SCRIPT = `core.register_action("grpc-status", { "http-res" }, function(txn)
  local f = txn.f
  if f.internal_htx_blk_hdrname == nil then return end
  local left = ${WAIT_MS.message}
  while left > 0 and f:internal_htx_has_eom() ~= 1 and f:res_body_len() < ${MOST_BYTES} do
    if f:res_body_len() > 0 then left = math.min(left, ${WAIT_MS.trailers}) end
    core.msleep(${POLL_MS})
    left = left - ${POLL_MS}
  end
  for block = 0, f:internal_htx_nbblks() - 1 do
    if f:internal_htx_blk_hdrname(tostring(block)) == "grpc-status" then
      txn:set_var("txn.grpc", tonumber(f:internal_htx_blk_hdrval(tostring(block))))
    end
  end
end)
`;
