/**
 * Keeps HTTP requests on a published port from naming Holdfast's files, as the router does. Such a port may carry any
 * protocol, and in some the server speaks first, so HAProxy cannot wait to choose its HTTP mode. This filter reads along
 * instead, and leaves a connection as soon as its start shows that it is not HTTP.
 */
import { PRIVATE_PATHS_FILE } from '../../../routing/router/config/private-paths.ts';

/** The script's file name, next to the configuration. */
export const REQUEST_FILTER_FILE = 'request-filter.lua';
export const REQUEST_FILTER_LINE = '  filter lua.private-paths';

/** Servers refuse longer request lines too. */
const LONGEST_LINE = 16 * 1024;

/**
 * The script, for HAProxy's Lua 5.3. A filter cannot close a connection, so it ends the request with a line that is not
 * HTTP, and drops the rest. Bodies are not parsed: after the first line, any that looks like a request counts as one.
 */
export const REQUEST_FILTER = String.raw`-- Spoils HTTP requests that name Holdfast's files.
local patterns = Map.new("${PRIVATE_PATHS_FILE}", Map._reg)

local function decode(text)
  return (text:gsub("%%(%x%x)", function(hex) return string.char(tonumber(hex, 16)) end))
end

local function is_private(line)
  if #line > ${LONGEST_LINE} and line:find("^%s*%u+%s") then return true end
  local path = line:gsub("%s", "/")
  return patterns:lookup(path) ~= nil or patterns:lookup(decode(decode(decode(path)))) ~= nil
end

local function has_private(text)
  if not (text:find("GET", 1, true) or text:find("HTTP/", 1, true)) then return false end
  for line in text:gmatch("[^\n]+") do
    if (line:find("GET%s") or line:find("%sHTTP/")) and is_private(line) then return true end
  end
  return false
end

local Filter = { id = "private paths", flags = 0 }
Filter.__index = Filter

function Filter:new() return setmetatable({ rest = "" }, Filter) end

function Filter:start_analyze(_, channel)
  if not channel:is_resp() then filter.register_data_filter(self, channel) end
end

function Filter:tcp_payload(_, channel)
  local data = channel:data()
  if data == nil or data == "" then return end
  if self.is_refused then channel:remove() return end
  local text = self.rest .. data
  self.is_http = self.is_http or text:find("^%s*%u+%s+[^%s]") ~= nil
  if not self.is_http and text:find("[^%s%u]") then
    filter.unregister_data_filter(self, channel)
  elseif has_private(text) then
    self.is_refused = true
    channel:set("\0\r\n\r\n")
  else
    local tail = text:sub(-${LONGEST_LINE + 1})
    self.rest = self.is_http and tail:match("^.*\n(.*)") or tail
  end
end

core.register_filter("private-paths", Filter, function(class) return class end)
`;
