# Each target calls one script. CONTRIBUTING.md lists the others.
.PHONY: build test lint demo install site ci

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

site:
	scripts/site

ci:
	.ci/run
