package clients

import (
	"testing"

	"weir/tests/kit/effort"
)

func TestPythonFrameworksRefund(t *testing.T) {
	effort.Gate(t)
	python := findPython(t)
	const gunicorn, uvicorn = "-B -m gunicorn --threads 4 --bind HOST:3000 refunds:", "-B -m uvicorn --host HOST --port 3000 --factory refunds:"
	for name, arguments := range map[string]string{
		"WSGI":    gunicorn + "with_flask(False)",
		"Flask":   gunicorn + "with_flask(True)",
		"Django":  gunicorn + "with_django(False)",
		"DRF":     gunicorn + "with_django(True)",
		"ASGI":    uvicorn + "with_fastapi",
		"FastAPI": uvicorn + "with_dependency",
	} {
		t.Run(name, func(t *testing.T) { newRefundingSite(t).Run("testdata/applications", python, arguments).Check() })
	}
}
