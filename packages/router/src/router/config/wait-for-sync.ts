/**
 * Keeps requests from following the owner table until this HAProxy worker has synced its stick tables. A worker accepts
 * requests immediately, but receives the entries of the previous worker or of its peers a little later. Until then a
 * user without an entry waits; see `docs/internals/decisions/0014-wait-for-stick-tables.md`.
 *
 * The synced flag is a server in a backend that gets no requests, and is set by making that server ready. The worker
 * sets it itself, or a caller that knows there is nothing to sync sets it earlier.
 */
import { quoted } from '@holdfast/base/haproxy';

/** The backend with the synced flag. No service can have this name. */
export const SYNC_BACKEND = 'holdfast_pins';
/** The server that is ready once the stick tables are synced. */
export const SYNCED_SERVER = 'known';
const SOCKET_VARIABLE = 'HOLDFAST_RUNTIME';

/** Tells a worker that there is nothing left to sync. */
export const MARK_SYNCED_COMMAND = `set server ${SYNC_BACKEND}/${SYNCED_SERVER} state ready`;

/** The server that is up when the stick tables are synced, also in a stopping worker, whose backends count no servers. */
export const SYNCED_FLAG = `${SYNC_BACKEND}/${SYNCED_SERVER}`;

/** The action that holds a request until the stick tables are synced or it times out. */
export const WAIT_FOR_SYNC = 'lua.wait-for-pins';

/** The script's file name, next to the configuration. */
export const SYNC_SCRIPT_FILE = 'wait-for-pins.lua';

/**
 * The longest that a request waits, in ms. HAProxy waits 5 s for the former worker and then 5 s for its peers, and another 5 s
 * after each peer that has not synced itself. A request must outlast that, or it gets 503 beside a ready instance.
 */
const MAX_WAIT_MS = 30_000;
/** The polling interval, in ms. */
const POLL = 10;

/** Returns lines for the `global` section. Their position in it does not matter. */
export function syncScriptLines(runtimeSocket: string): string[] {
  return [`  setenv ${SOCKET_VARIABLE} ${quoted(runtimeSocket)}`, `  lua-load ${SYNC_SCRIPT_FILE}`];
}

/** Returns the backend with the synced flag. */
export function syncSection(): string[] {
  return [`backend ${SYNC_BACKEND}`, `  server ${SYNCED_SERVER} 127.0.0.1:1 disabled`, ''];
}

/**
 * The script, for HAProxy's Lua 5.3. The flags of a peers section show that the sync from the previous worker (bit 1)
 * and from remote peers (bit 2) is finished; without remote peers the first is enough. During a reload the previous
 * worker may still answer on the socket, so the script checks the pid. A worker that is stopped before it has synced
 * never will, and forwards its requests to the next one.
 */
export const SYNC_SCRIPT = `-- Holds users without a pin back until this worker knows the pins.
local runtime = os.getenv("${SOCKET_VARIABLE}")
local is_known = false
local is_stopping = false

local function ask(command)
  local socket = core.tcp()
  socket:settimeout(1)
  local reply
  if socket:connect("unix@" .. runtime) and socket:send(command .. "\\n") then
    reply = socket:receive("*a")
  end
  socket:close()
  return reply or ""
end

local function has_learned(reply)
  local flags = tonumber(reply:match(" disabled=%d+ flags=(0x%x+)"))
  if flags == nil or flags & 1 == 0 then return false end
  return flags & 2 ~= 0 or not reply:find("(remote,", 1, true)
end

core.register_task(function()
  local own = "\\nPid: " .. core.get_info().Pid .. "\\n"
  local server = core.backends["${SYNC_BACKEND}"].servers["${SYNCED_SERVER}"]
  repeat
    core.msleep(${POLL})
    is_stopping = core.get_info().Stopping == 1
    if is_stopping then return end
    local reply = ask("show info; show peers")
    local was_told = not server:get_stats().status:find("^MAINT")
    is_known = was_told or reply:find(own, 1, true) and has_learned(reply)
  until is_known
  server:set_ready()
end)

-- Those who have waited for long look less often, so that many of them cost little.
core.register_action("wait-for-pins", { "http-req" }, function()
  local waited = 0
  while waited < ${MAX_WAIT_MS} and not is_known and not is_stopping do
    local pause = math.max(${POLL}, waited // 8)
    core.msleep(pause)
    waited = waited + pause
  end
end)
`;
