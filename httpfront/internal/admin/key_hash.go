package admin

import (
	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/apikey"
	"weir/policy/fastjson"
)

// hashKey serves POST /v1/key-hash. The status page needs it, because browsers offer no hash functions to a page that came over
// plain HTTP.
func hashKey(r *server.Request) server.Answer {
	var req adminapi.KeyHashRequest
	if fastjson.Decode(r.Body, &req) != nil { // The decoder's error could quote the key, so it is not returned.
		return badRequest("", `send a JSON object with only the string "key"`).Answer()
	}
	hash, err := apikey.HashPasted(req.Key)
	if err != nil {
		return badRequest("key", err.Error()).Answer()
	}
	return answer(adminapi.KeyHash{Hash: hash})
}
