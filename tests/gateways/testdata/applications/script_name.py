"""An application without a limit of its own, for weir_proxy_test.go."""

import flask

app = flask.Flask(__name__)
app.get("/runs", endpoint="runs")(lambda: "")
app.post("/login", endpoint="login")(lambda: ("wrong", 401))
