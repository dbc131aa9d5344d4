"use strict";
// The login page. The session's token stays in this tab and is sent as a header, so other sites cannot use it.
const SESSION_ENDED = "Your session has ended: it expired, or your password was changed. Sign in again.", RUN_GRACE_MS = 3000;
let authorization = sessionStorage.getItem("authorization"), leaving = false;

const credentials = () => ({ "X-Requested-With": "Roost", ...(authorization && { Authorization: authorization }) });

function signIn(notice = "") {
  if ($("sign-in").open) return;
  report("sign-in-status", notice);
  $("sign-in").showModal();
}

// The reload removes the user's results from the page. The draft, the fields and the address would outlast it.
// The login page then shows the notice.
function forgetSession(notice) {
  if (leaving) return;
  leaving = true;
  sessionStorage.clear();
  if (notice) sessionStorage.setItem("notice", notice);
  for (const field of document.querySelectorAll("input, textarea")) field.value = "";
  history.replaceState(null, "", location.pathname);
  location.reload();
}

async function request(path, { headers, ...options } = {}) {
  const sent = authorization;
  const answer = await fetch(path, { cache: "no-store", ...options, headers: { ...headers, ...credentials() } }).catch((problem) => {
    throw problem instanceof TypeError ? new Error("Could not reach the FE") : problem;
  });
  if (answer.status === 401 && sent === authorization) {
    // A run that has changed the password is about to report that.
    if (sent) setTimeout(forgetSession, running ? RUN_GRACE_MS : 0, SESSION_ENDED);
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
      window.addEventListener("pagehide", () => sessionStorage.clear()); // This login ends with the page, and so must its draft.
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
if (sessionStorage.getItem("notice")) signIn(sessionStorage.getItem("notice"));
sessionStorage.removeItem("notice");
