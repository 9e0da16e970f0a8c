-- Makes one thread of wrk a sender of a flood. sender.go describes the arguments and the last line of the output.
local template = '{"route":"GET /orgs/:org/search","params":{"org":"%012d"},' ..
  '"caller":{"account":"%012d","ip":"203.0.113.7"},"can_wait":true}'
local list, first_account, accounts, first_org, orgs, head, only_thread
local sent, items = 0, {}
answered, unavailable, other = 0, 0, 0

local function body()
  for i = 1, list do
    items[i] = template:format(first_org + sent % orgs, first_account + sent % accounts)
    sent = sent + 1
  end
  if list == 1 then
    return items[1]
  end
  return '[' .. table.concat(items, ',') .. ']'
end

function setup(thread)
  only_thread = thread
end

function init(args)
  list = tonumber(args[1])
  first_account, accounts = tonumber(args[2]), tonumber(args[3])
  first_org, orgs = tonumber(args[4]), tonumber(args[5])
  local sample = body() -- all bodies have the same length
  head = wrk.format('POST', nil, {['Content-Type'] = 'application/json'}, sample):sub(1, -#sample - 1)
end

function request()
  return head .. body()
end

function response(status)
  if status == 200 then
    answered = answered + list
  elseif status == 503 then
    unavailable = unavailable + 1
  else
    other = other + 1
  end
end

function done(summary)
  local broken = summary.errors.connect + summary.errors.read + summary.errors.write
  print(string.format('{"Decisions":%d,"Unavailable":%d,"Errors":%d,"Seconds":%f}',
    only_thread:get('answered'), only_thread:get('unavailable'), only_thread:get('other') + broken, summary.duration / 1e6))
end
