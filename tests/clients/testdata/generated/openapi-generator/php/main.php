<?php
// Asks a node with the client that openapi-generator makes. The arguments are its URL and a token.
use OpenAPI\Client\Api\DecisionsApi;
use OpenAPI\Client\Configuration;
use OpenAPI\Client\Model;

// Debian's Guzzle and this function stand in for Composer's autoloader.
require 'GuzzleHttp/autoload.php';
spl_autoload_register(function ($class) {
    $file = 'weir/lib/' . str_replace(['OpenAPI\\Client\\', '\\'], ['', '/'], $class) . '.php';
    if (is_file($file)) {
        require $file;
    }
});

$api = new DecisionsApi(config: (new Configuration())->setHost($argv[1])->setAccessToken($argv[2]));
$request = new Model\DecideRequest(['route' => 'POST /export', 'params' => [], 'caller' => new Model\Caller(['account' => 'php'])]);
for ($i = 0; $i < 3; $i++) {
    $decision = $api->decide($request);
    if ($decision->getAllowed()) {
        echo "allowed\n";
    } else {
        echo "refused {$decision->getStatus()} {$decision->getHeaders()['X-RateLimit-Scope']} {$decision->getBody()->getCode()}\n";
    }
}
echo "refund {$api->decide($request->setAction('refund'))->getBuckets()[0]->getRemaining()}\n";

$check = new Model\Check(['key' => 'php', 'limit' => 5, 'window' => '1d']);
echo "check {$api->check(new Model\CheckRequest(['checks' => [$check]]))->getChecks()[0]->getRemaining()}\n";

$invitation = new Model\AllowanceRequest(['subject' => new Model\Subject(['account' => 'php'])]);
echo "allowance {$api->askAllowance('invite', $invitation)->getBuckets()[0]->getRemaining()}\n";
