# Each target calls one script. CONTRIBUTING.md lists the others.
.PHONY: build test lint demo install ci

build:
	scripts/build bin/weir

test:
	scripts/test

lint:
	.ci/lint

demo:
	scripts/demo

install:
	scripts/install

ci:
	.ci/run
