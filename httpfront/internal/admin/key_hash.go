package admin

import (
	"weir/httpfront/adminapi"
	"weir/httpfront/internal/server"
	"weir/internal/apikey"
	"weir/policy/fastjson"
)

// hashKey serves POST /v1/key-hash. A page that comes over plain HTTP cannot hash a key itself.
func hashKey(r *server.Request) server.Answer {
	var req adminapi.KeyHashRequest
	if fastjson.Decode(r.Body, &req) != nil { // the error could quote the key
		return badRequest("", `send a JSON object with only the string "key"`).Answer()
	}
	hash, err := apikey.HashPasted(req.Key)
	if err != nil {
		return badRequest("key", err.Error()).Answer()
	}
	return answer(adminapi.KeyHash{Hash: hash})
}
