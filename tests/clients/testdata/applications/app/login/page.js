"use client";
import { useActionState } from "react";
import { logIn } from "../actions.js";

export default function Login() {
  const [message, action] = useActionState(logIn, "");
  return <form action={action}>{message}</form>;
}
