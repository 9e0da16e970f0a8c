package nodetest

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/faults"
)

// PostFields posts the fields as a JSON object, like [PostBody].
func PostFields(t *testing.T, address, path, fields string) string {
	t.Helper()
	return PostBody(t, address, path, "application/json", "{"+fields+"}")
}

// PostBody posts to a path below /v1/, and returns the answer, which must have status 200.
func PostBody(t *testing.T, address, path, contentType, body string) string {
	t.Helper()
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	status, answer := ReadAnswer(client.Post("http://"+address+"/v1/"+path, contentType, strings.NewReader(body)))
	if status != http.StatusOK {
		t.Fatalf("%s %.500q: HTTP %d: %s", path, body, status, answer)
	}
	return answer
}

// FaultsAt returns the faults that a node lists, without their times.
func FaultsAt(t *testing.T, admin string) string {
	t.Helper()
	_, body := Get(t, "http://"+admin+"/v1/cluster")
	_, list, _ := strings.Cut(body, `"faults": [`)
	list, _, _ = strings.Cut(list, `"members"`)
	var texts []string
	for _, m := range regexp.MustCompile(`"member": "(.*?)",\s*"kind": "(.*?)",\s*"text": "(.*?)"`).FindAllStringSubmatch(list, -1) {
		// A busy machine makes nodes slow, and may take the time after which a seed counts as absent.
		if kind := faults.Kind(m[2]); kind != faults.Slow && !strings.HasPrefix(m[3], "is a seed") {
			texts = append(texts, m[2]+": "+m[1]+" "+m[3])
		}
	}
	return strings.Join(texts, "\n")
}

// CallAs sends the call of a page to the next node, with POST if there is a body. It translates
// between the default ports, which pages use, and those of the node.
func CallAs(c *Cluster, port, path, body string) (status int, answer string) {
	c.T.Helper()
	next := slices.Index(c.Addresses(), c.Next())
	self := c.Nodes[next].Self()
	address, method := self.HTTP, http.MethodPost
	if port == "8081" {
		address = self.Admin
	}
	if body == "" {
		method = http.MethodGet
	}
	req, err := http.NewRequest(method, "http://"+address+path, strings.NewReader(body))
	if err != nil {
		c.T.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.HTTP.Do(req)
	status, answer = ReadAnswer(resp, err)
	return status, strings.NewReplacer(self.HTTP, "127.0.0.1:8080", self.Admin, "127.0.0.1:8081",
		self.Gossip, "127.0.0.1:7946", self.RPC, "127.0.0.1:7947").Replace(answer)
}
