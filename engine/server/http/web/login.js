"use strict";
// The login page. The session's token stays in this tab and is sent as a header, so other sites cannot use it.
let authorization = sessionStorage.getItem("authorization");

const credentials = () => ({ "X-Requested-With": "Roost", ...(authorization && { Authorization: authorization }) });

function signIn(message = "") {
  if ($("sign-in").open) return;
  report("sign-in-status", message, true);
  $("sign-in").showModal();
}

// The reload removes the user's results from the page. The draft, the fields and the address would outlast it.
function forgetSession() {
  sessionStorage.clear();
  for (const field of document.querySelectorAll("input, textarea")) field.value = "";
  history.replaceState(null, "", location.pathname);
  location.reload();
}

async function request(path, { headers, ...options } = {}) {
  const sent = authorization;
  const answer = await fetch(path, { cache: "no-store", ...options, headers: { ...headers, ...credentials() } });
  if (answer.status === 401 && sent === authorization) {
    if (sent) forgetSession();
    else signIn();
  }
  if (!answer.ok) throw await failure(answer);
  return answer;
}

$("sign-in-form").addEventListener("submit", async (event) => {
  event.preventDefault();
  const { user, password } = event.target.elements;
  const basic = `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user.value}:${password.value}`)))}`;
  try {
    const answer = await fetch("/api/roost/session", { method: "POST", headers: { ...credentials(), Authorization: basic } });
    if (answer.status === 503) { // no leader can store a session, which is when the cluster's state matters most
      authorization = basic;
    } else {
      if (!answer.ok) throw await failure(answer);
      authorization = `Bearer ${(await answer.json()).token}`;
      sessionStorage.setItem("authorization", authorization);
    }
    password.value = "";
    $("sign-in").close();
    reconnect();
  } catch (problem) {
    report("sign-in-status", problem.message, true);
  }
});

$("login").addEventListener("click", () => signIn());
$("logout").addEventListener("click", () => request("/api/roost/session", { method: "DELETE" }).catch(trouble).finally(forgetSession));
