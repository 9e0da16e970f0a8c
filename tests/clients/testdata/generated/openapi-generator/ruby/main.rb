# Asks a node with the client that openapi-generator makes. The arguments are its URL and a token.
require "openapi_client"
require "uri"

OpenapiClient.configure do |config|
  url = URI(ARGV[0])
  config.scheme = url.scheme
  config.host = "#{url.host}:#{url.port}"
  config.base_path = url.path
  config.access_token = ARGV[1]
end
api = OpenapiClient::DecisionsApi.new

request = OpenapiClient::DecideRequest.new(route: "POST /export", caller: OpenapiClient::Caller.new(account: "ruby"))
3.times do
  decision = api.decide(request)
  puts decision.allowed ? "allowed" : "refused #{decision.status} #{decision.headers["X-RateLimit-Scope"]} #{decision.body.code}"
end
request.action = "refund"
puts "refund #{api.decide(request).buckets[0].remaining}"

check = OpenapiClient::Check.new(key: "ruby", limit: 5, window: "1d")
puts "check #{api.check(OpenapiClient::CheckRequest.new(checks: [check])).checks[0].remaining}"

invitation = OpenapiClient::AllowanceRequest.new(subject: OpenapiClient::Subject.new(account: "ruby"))
puts "allowance #{api.ask_allowance("invite", invitation).buckets[0].remaining}"
