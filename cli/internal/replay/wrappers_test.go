package replay

import (
	"strings"
	"testing"
)

func TestFieldWithoutARequestIsNoWrapper(t *testing.T) {
	for _, field := range []string{
		`"log":{"offset":17}`, `"log":{"offset":17},"stream":"stdout"`, `"jsonPayload":{"took":3}`, `"_source":{"file":"a.go"}`,
		`"message":"GET /a {\"took\":3}"`, `"message":"{Method} {Path} is done"`,
	} {
		same(t, field+proposal(t, `"url":"/a",`+field), field+"url: GET /a")
	}
}

func TestFindsTheWrapperAmongOtherFields(t *testing.T) {
	for _, fields := range []string{`"log":{"offset":17}`, `"log":{"offset":17},"stream":"stdout"`, `"line":42`} {
		same(t, readAll(newParser(Format{}), `{`+fields+`,"message":`+quote(combined)+`}`), "[0s GET /a 192.0.2.1 <>] []")
		unknown := `{` + fields + `,"message":` + quote(`{"t":1,"m":"GET"}`) + `}`
		same(t, strings.Split(summary(oneBucket(t, "limit: 1, window: 1m"), unknown), "\n")[1], "Its fields are: t, m")
	}
}
