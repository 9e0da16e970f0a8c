import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.DecisionsApi;
import org.openapitools.client.model.*;

/** Asks a node with the client that openapi-generator makes. The arguments are its URL and a token. */
public class Main {
  public static void main(String[] args) throws ApiException {
    var client = new ApiClient().setBasePath(args[0]).setReadTimeout(0);
    client.setBearerToken(args[1]);
    var api = new DecisionsApi(client);

    var request = new DecideRequest().route("POST /export").caller(new Caller().account("java"));
    for (int i = 0; i < 3; i++) {
      Decision decision = api.decide(new DecideBody(request)).getDecision();
      if (decision.getAllowed()) {
        System.out.println("allowed");
      } else {
        String scope = decision.getHeaders().get("X-RateLimit-Scope");
        System.out.println("refused " + decision.getStatus() + " " + scope + " " + decision.getBody().getCode());
      }
    }
    var refund = new DecideBody(request.action(BucketAction.REFUND));
    System.out.println("refund " + api.decide(refund).getDecision().getBuckets().get(0).getRemaining());

    var checks = new CheckRequest().addChecksItem(new Check().key("java").limit(5).window("1d"));
    System.out.println("check " + api.check(new CheckBody(checks)).getChecked().getChecks().get(0).getRemaining());

    var invitation = new AllowanceBody(new AllowanceRequest().subject(new Subject().account("java")));
    System.out.println("allowance " + api.askAllowance("invite", invitation).getAllowanceDecision().getBuckets().get(0).getRemaining());
  }
}
