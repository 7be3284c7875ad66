/**
 * Holds requests for a short time while a service has no available instance, because one may be back in a moment. On a
 * very busy machine, health checks can mark a slow instance as down before its replacement is up.
 */
/** The script's file name, next to the configuration. */
export const INSTANCE_SCRIPT_FILE = 'wait-for-instance.lua';

/** The longest that a request waits, in ms. */
export const INSTANCE_WAIT_MS = 5_000;
/** The same for a service that a release has closed. Clients and proxies commonly give up after 10 s or more. */
const RELOAD_WAIT_MS = 8_000;
/** The most requests that wait at a time. Further ones are rejected immediately. */
const MOST_WAITING = 500;
/** The polling interval at first and at most, in ms. */
const POLL = 20;
const LONGEST_POLL = 500;

/** A line for the `global` section. */
export const INSTANCE_SCRIPT_LINE = `  lua-load ${INSTANCE_SCRIPT_FILE}`;

/**
 * A line for a service whose requests any instance can take. A stopping worker is exempt, because its backends count no
 * servers.
 */
export const WAIT_FOR_INSTANCE_LINE = '  http-request lua.wait-for-instance if { nbsrv eq 0 } !{ stopping }';

/** A line for a service that is closed until the next reload. */
export const WAIT_FOR_RELOAD_LINE = '  http-request lua.wait-for-reload unless { stopping }';

/** The script, for HAProxy's Lua 5.3. */
export const INSTANCE_SCRIPT = `-- Holds requests back while a service has no instance that takes any.
local waiting = 0

local function wait(longest, is_over)
  if waiting >= ${MOST_WAITING} then return end
  waiting = waiting + 1
  local waited = 0
  while waited < longest and not is_over() and core.get_info().Stopping ~= 1 do
    local pause = math.min(math.max(${POLL}, waited // 8), ${LONGEST_POLL})
    core.msleep(pause)
    waited = waited + pause
  end
  waiting = waiting - 1
end

core.register_action("wait-for-instance", { "http-req" }, function(txn)
  local backend = txn.f:be_name()
  wait(${INSTANCE_WAIT_MS}, function() return txn.f:nbsrv(backend) > 0 end)
end)

core.register_action("wait-for-reload", { "http-req" }, function()
  wait(${RELOAD_WAIT_MS}, function() return false end)
end)
`;
