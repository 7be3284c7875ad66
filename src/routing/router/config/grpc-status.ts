/**
 * Reads the status of a gRPC call during a canary. It is a header if the call fails at once, and otherwise a trailer, which only
 * HAProxy's `internal` fetches can read, and only while it is in the buffer. So the response is held back for a moment.
 */
export const GRPC_SCRIPT_FILE = 'grpc-status.lua';
export const GRPC_SCRIPT_LINE = `  lua-load ${GRPC_SCRIPT_FILE}`;

/** The longest that the headers wait for a message. That then waits one more interval for the trailers. */
const WAIT_MS = 500;
const POLL_MS = 2;

/** These set `txn.grpc`. */
export const GRPC_STATUS_LINES = [
  '  http-response set-var(txn.grpc) res.hdr_val(grpc-status)',
  '  http-response lua.grpc-status if { res.hdr(content-type) -m beg application/grpc } !{ var(txn.grpc) -m found }',
];

export const GRPC_SCRIPT = `core.register_action("grpc-status", { "http-res" }, function(txn)
  local f = txn.f
  if f.internal_htx_blk_hdrname == nil then return end
  for _ = 1, ${WAIT_MS / POLL_MS} do
    if f:internal_htx_has_eom() == 1 then break end
    local has_message = f:res_body_len() > 0
    core.msleep(${POLL_MS})
    if has_message then break end
  end
  for block = 0, f:internal_htx_nbblks() - 1 do
    if f:internal_htx_blk_hdrname(tostring(block)) == "grpc-status" then
      txn:set_var("txn.grpc", tonumber(f:internal_htx_blk_hdrval(tostring(block))))
    end
  end
end)
`;
