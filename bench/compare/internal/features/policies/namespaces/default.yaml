# This file has no route, so only the namespace shop can admit a request.
version: 1
