export const GET = () => new Response("served");
