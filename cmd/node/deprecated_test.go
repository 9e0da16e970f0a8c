package main

import "testing"

func TestPeekFlagRefusesAnotherAction(t *testing.T) {
	expect(t, exitUsage, "", "weir: --peek contradicts --action reset; give only one of them\n", "decide", "--peek", "--action", "reset", "--http", "127.0.0.1:0")
}
