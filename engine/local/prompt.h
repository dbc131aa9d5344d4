/* The interactive prompt, on libedit: line editing, history and completion. Thread: the main thread. */
#ifndef ROOST_ENGINE_LOCAL_PROMPT_H
#define ROOST_ENGINE_LOCAL_PROMPT_H

#include "engine/local/client.h"

struct local_prompt;
/* Completion queries *connection, which may be replaced between calls. */
struct local_prompt *local_prompt_open(MYSQL *const *connection);
void local_prompt_close(struct local_prompt *p);
DEFINE_CLEANUP(struct local_prompt, local_prompt_close)

/* A line with its newline, valid until the next call; NULL after Ctrl-D or Ctrl-C. */
const char *local_prompt_read(struct local_prompt *p, const char *label);
bool local_may_have_secret(const char *sql);
/* Adds to the history. Entries that may contain credentials are left out. */
void local_prompt_remember(struct local_prompt *p, struct str entry);

#endif
