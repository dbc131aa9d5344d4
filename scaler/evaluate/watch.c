#include "scaler/evaluate/watch.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "scaler/evaluate/shadow.h"
#include "scaler/source/config.h"
#include "scaler/source/starrocks.h"

enum {
	ROOST_PERIOD_MS = 1000,
	STARROCKS_PERIOD_MS = 5000, /* StarRocks writes each SHOW to its audit log. */
	REFUSED_PERIOD_MS = 60000,  /* Repeated logins could lock the account. */
	CALL_MS = 4000,
	FIRST_TRIES = 5, /* A new CN has no CPU figure until its next heartbeats. */
	SAVE_MS = 600000,
	TOKEN_MAX = 4096,
};

struct reader {
	struct source_config config;
	const struct source_target *target;
	struct source_starrocks *starrocks; /* The StarRocks source, or NULL for Roost's FE. */
	struct http_client *http;
	sigset_t ends;
};

static void reader_release(struct reader *r)
{
	source_starrocks_free(r->starrocks);
	http_client_free(r->http);
	source_config_free(&r->config);
}

static int reader_init(struct reader *r, const char *path, struct err *err)
{
	const int rc = source_config_read(path, &r->config, err);
	if (rc < 0)
		return rc;
	const struct source_target *t = r->target = r->config.targets;
	const struct http_tls tls = { .ca_file = r->config.fe_ca };
	if (r->config.n != 1 || t->role != SOURCE_CN)
		return err_set(err, -EINVAL,
		               "%s must list exactly one cluster, with its pool of CNs", path);
	if (t->login.host && !t->limits.host_cores)
		return err_set(err, -EINVAL,
		               "%s must set hostCpus, because StarRocks reports a CN's CPU use "
		               "relative to its host",
		               path);
	return t->login.host ? source_starrocks_new(&t->login, &tls, &r->starrocks, err)
	                     : http_client_new(&tls, &r->http, err);
}

static int read_roost(struct reader *r, struct source_snapshot *ret, struct err *err)
{
	_cleanup_buf_ struct buf file = BUF_INIT(TOKEN_MAX);
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	int rc = r->target->token_file ? fd_read_file(r->target->token_file, &file, err) : 0;
	if (rc < 0)
		return rc;
	struct str rest = str_of(buf_cstr(&file)), line = { "", 0 };
	(void)str_split(&rest, '\n', &line);
	autofree char *token = str_dup(str_trim(line));
	const struct http_call call = { .url = r->target->url,
		                        .bearer = *token ? token : NULL,
		                        .by = deadline_in(CALL_MS),
		                        .body_max = SOURCE_BODY_MAX,
		                        .follow_redirects = true };
	if ((rc = http_call(r->http, &call, &reply, err)) < 0)
		return rc;
	if (reply.status >= 500)
		return err_set(err, -EIO, "%s returns %d", call.url, reply.status);
	if (reply.status != 200)
		return err_set(
			err, -EIO,
			"%s returns %d; Roost's FE needs tokenFile, and StarRocks' needs userFile",
			call.url, reply.status);
	return source_parse(buf_str(&reply.body), ret, err);
}

static int read_load(struct reader *r, struct source_snapshot *ret, struct err *err)
{
	if (!r->starrocks)
		return read_roost(r, ret, err);
	_cleanup_(source_load_free) struct source_load load = { 0 };
	const int rc = source_starrocks_ask(r->starrocks, false, deadline_in(CALL_MS), &load, err);
	if (rc < 0)
		return rc;
	if (load.rc[SOURCE_CN] < 0)
		return err_set(err, load.rc[SOURCE_CN], "%s", load.err[SOURCE_CN].msg);
	*ret = load.of[SOURCE_CN];
	return 0;
}

/* Returns false if a signal ends the evaluation. */
static bool pause_for(const struct reader *r, int64_t ms)
{
	const struct timespec span = clock_timespec(MAX(ms, 0));
	return sigtimedwait(&r->ends, NULL, &span) < 0;
}

static int begin(struct reader *r, const struct evaluate_watch *w, struct evaluate_shadow *shadow,
                 struct err *err)
{
	struct evaluate_settings *s = &shadow->c->settings;
	struct policy_calendar calendar;
	struct source_snapshot snap = { 0 };
	int rc = policy_calendar_parse(r->target->forecast, NULL, &calendar, err);
	for (int i = 0;
	     rc == 0 && !snap.measured && i < FIRST_TRIES && pause_for(r, i ? ROOST_PERIOD_MS : 0);
	     i++)
		rc = read_load(r, &snap, err);
	if (rc < 0)
		return rc;
	s->limits = r->target->limits;
	s->zone = w->has_zone ? s->zone : calendar.zone;
	if (s->engine == SIM_ENGINES)
		s->engine = r->starrocks ? SIM_STARROCKS_41 : SIM_ROOST;
	return evaluate_shadow_begin(shadow, &snap, r->target->forecast, clock_real_ms(), err);
}

/* A failure here can pass, and is no reason to lose days of readings. */
static void save_interim(struct evaluate_shadow *shadow, struct evaluate_files files)
{
	struct err err = ERR_INIT;
	if (evaluate_shadow_sum(shadow, false, &err) < 0 ||
	    evaluate_report_save(shadow->c, files, &err) < 0)
		log_warn("the page was not updated: %s", err.msg);
}

int evaluate_watch(const struct evaluate_watch *w, struct evaluate_comparison *c, struct err *err)
{
	_cleanup_(reader_release) struct reader r = { 0 };
	struct evaluate_shadow shadow = { .c = c };
	(void)signal(SIGPIPE, SIG_IGN);
	(void)sigemptyset(&r.ends);
	(void)sigaddset(&r.ends, SIGINT);
	(void)sigaddset(&r.ends, SIGTERM);
	(void)sigprocmask(SIG_BLOCK, &r.ends, NULL);
	int rc = reader_init(&r, w->config, err);
	if (rc < 0 || (rc = begin(&r, w, &shadow, err)) < 0)
		return rc;
	log_info("watching %lld CNs of %g cores; Ctrl-C ends the evaluation",
	         (long long)shadow.last.nodes, c->settings.cores);
	const int64_t end_ms = w->for_ms ? c->from_ms + w->for_ms : INT64_MAX;
	const int64_t period_ms = r.starrocks ? STARROCKS_PERIOD_MS : ROOST_PERIOD_MS;
	struct deadline save = deadline_in(SAVE_MS);
	for (int last = 0; rc == 0 &&
	                   pause_for(&r, MIN(last == -EACCES ? REFUSED_PERIOD_MS : period_ms,
	                                     end_ms - clock_real_ms())) &&
	                   clock_real_ms() < end_ms;) {
		struct source_snapshot snap;
		struct err why = ERR_INIT;
		const bool failed_before = last < 0;
		last = read_load(&r, &snap, &why);
		if (last < 0 && !failed_before)
			log_warn("could not read the load: %s", why.msg);
		rc = evaluate_shadow_see(&shadow, last < 0 ? NULL : &snap,
		                         MIN(clock_real_ms(), end_ms), err);
		if (rc == 0 && deadline_passed(save)) {
			save_interim(&shadow, w->files);
			save = deadline_in(SAVE_MS);
		}
	}
	if (rc == 0)
		rc = evaluate_shadow_see(&shadow, NULL, MIN(clock_real_ms(), end_ms), err);
	return rc < 0 ? rc : evaluate_shadow_sum(&shadow, true, err);
}
