export { default } from "../login/page.js";
