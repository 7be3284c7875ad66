/**
 * Reads the status of a gRPC call during a canary. It is a header if the call fails at once, and otherwise a trailer, which only
 * HAProxy's `internal` fetches can read, and only while it is in the buffer. So the response is held back for a moment.
 */
export const GRPC_SCRIPT_FILE = 'grpc-status.lua';
export const GRPC_SCRIPT_LINE = `  lua-load ${GRPC_SCRIPT_FILE}`;

/** The longest that the headers wait for a message, and that the first message waits for the trailers, in ms. */
const WAIT_MS = { message: 500, trailers: 5 } as const;

/** These set `txn.grpc`. */
export const GRPC_STATUS_LINES = [
  '  http-response set-var(txn.grpc) res.hdr_val(grpc-status)',
  '  http-response lua.grpc-status if { res.hdr(content-type) -m beg application/grpc } !{ var(txn.grpc) -m found }',
];

/** HAProxy calls an action that yields again whenever data arrives. */
export const GRPC_SCRIPT = `core.register_action("grpc-status", { "http-res" }, function(txn)
  local f, time = txn.f, core.now()
  if f.internal_htx_blk_hdrname == nil then return end
  local now = time.sec * 1000 + time.usec // 1000
  local ends = math.min(txn:get_priv() or now + ${WAIT_MS.message}, now + (f:res_body_len() > 0 and ${WAIT_MS.trailers} or ${WAIT_MS.message}))
  if f:internal_htx_has_eom() ~= 1 and now < ends then
    txn:set_priv(ends)
    act.wake_time(ends - now)
    return act.YIELD
  end
  for block = 0, f:internal_htx_nbblks() - 1 do
    if f:internal_htx_blk_hdrname(tostring(block)) == "grpc-status" then
      txn:set_var("txn.grpc", tonumber(f:internal_htx_blk_hdrval(tostring(block))))
    end
  end
end)
`;
