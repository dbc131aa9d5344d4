#include "scaler/evaluate/comparison.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

#include "scaler/policy/foresee.h"

enum { NOTE_MAX = 2048, SIMULATED_HPA_PCT = 70 };

void evaluate_notes_clear(struct evaluate_comparison *c)
{
	for (size_t i = 0; i < c->notes.n; i++)
		free(c->notes.v[i]);
	c->notes.n = 0;
}

void evaluate_comparison_release(struct evaluate_comparison *c)
{
	for (int pool = 0; pool < EVALUATE_POOLS; pool++) {
		for (int estimate = 0; estimate < EVALUATE_ESTIMATES; estimate++) {
			sim_replay_free(c->runs[pool][estimate].replay);
			policy_forecast_free(c->runs[pool][estimate].forecast);
		}
	}
	evaluate_notes_clear(c);
	free((void *)c->notes.v);
	vec_free(&c->busy);
}

void evaluate_note(struct evaluate_comparison *c, const char *fmt, ...)
{
	char text[NOTE_MAX];
	va_list args;
	va_start(args, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	for (char *p = text; *p; p++)
		if ((unsigned char)*p < ' ' || *p == '\x7f')
			*p = '?';
	vec_push(&c->notes, xstrdup(text));
}

static struct sim_logged simulated(const struct evaluate_comparison *c, struct sim_logged q)
{
	const int64_t speed = c->settings.speed;
	return (struct sim_logged){ .start_ms = (q.start_ms - c->from_ms) * speed,
		                    .duration_ms = q.duration_ms * speed,
		                    .cpu_ms = q.cpu_ms * speed };
}

void evaluate_add_work(struct evaluate_comparison *c, struct sim_logged query)
{
	const struct sim_logged q = simulated(c, query);
	const int64_t end_ms = q.start_ms + MAX(q.duration_ms, 1);
	const double nodes = (double)q.cpu_ms / (double)(end_ms - q.start_ms) / c->settings.cores;
	while ((int64_t)c->busy.n * SIM_SAMPLE_MS < end_ms)
		vec_push(&c->busy, 0);
	for (int64_t at = q.start_ms; at < end_ms;) {
		const int64_t step = at / SIM_SAMPLE_MS,
			      next = MIN((step + 1) * SIM_SAMPLE_MS, end_ms);
		c->busy.v[step] += (float)(nodes * (double)(next - at) / (double)SIM_SAMPLE_MS);
		at = next;
	}
}

struct evaluate_load evaluate_load_of(const struct evaluate_comparison *c)
{
	return (struct evaluate_load){ .nodes = c->busy.v,
		                       .n = c->busy.n,
		                       .from_ms = c->from_ms,
		                       .step_ms =
		                               (double)SIM_SAMPLE_MS / (double)c->settings.speed };
}

static struct sim_replay_config config_of(const struct evaluate_comparison *c,
                                          enum evaluate_pool pool)
{
	const struct evaluate_settings *s = &c->settings;
	const struct source_limits *l = &s->limits;
	struct sim_replay_config r = sim_replay_defaults();
	r.kind = pool == EVALUATE_ROOST ? SIM_OURS : SIM_HPA_ON_CPU;
	r.logged_nodes = s->nodes;
	r.machines.work.cores = s->cores;
	/* The warm-up counts CPU time, so a CN with part of a core would stay cold for hours. */
	r.machines.warm_s *= fmin(s->cores, 1);
	if (s->boot_s > 0) {
		/* The machine is billed from the order on, whichever part of the start is its own. */
		const double boot_s = s->boot_s * (double)s->speed;
		r.machines.pod_new_s = r.machines.pod_again_s =
			s->speed > 1 ? boot_s : fmin(r.machines.pod_again_s, boot_s);
		r.machines.boot_low_s = r.machines.boot_high_s = boot_s - r.machines.pod_new_s;
	}
	r.scaler.engine = s->engine;
	r.scaler.slots = l->slots_per_node ? l->slots_per_node : (int64_t)ceil(s->cores);
	r.scaler.min = pool == EVALUATE_FIXED
	                       ? s->nodes
	                       : MAX(l->min, pool == EVALUATE_HPA || s->engine != SIM_ROOST);
	r.scaler.max = pool == EVALUATE_FIXED ? s->nodes : l->max;
	r.scaler.target = s->hpa_pct / (double)SIMULATED_HPA_PCT;
	r.scaler.wait_target_s = l->wait_target_s * (double)s->speed;
	r.scaler.window_ms = l->scale_in_window_ms * s->speed;
	r.scaler.headroom = l->headroom;
	r.scaler.target_pct = l->target_pct;
	r.scaler.caps_work = l->caps_work;
	r.scaler.work_max = l->work_max;
	r.scaler.graceful_exit_ms = 1000 * l->graceful_exit_s * s->speed;
	r.scaler.speed = s->speed;
	r.scaler.real_ms = c->from_ms;
	return r;
}

/* The slowness falls linearly from `cold` to 1, so the useful share of the warm-up is the mean of its inverse. */
double evaluate_warm_up_ms(const struct evaluate_comparison *c)
{
	const struct sim_machines m = config_of(c, EVALUATE_ROOST).machines;
	const double useful = m.cold > 1 ? log(m.cold) / (m.cold - 1) : 1;
	return 1000 * m.warm_s * (1 - useful) / (double)c->settings.speed;
}

int evaluate_start(struct evaluate_comparison *c, const char *forecast, bool ranged,
                   struct err *err)
{
	autofree char *zone = data_zone_name(&c->settings.zone);
	for (int pool = 0; pool < EVALUATE_POOLS; pool++) {
		const int estimates = ranged && pool != EVALUATE_FIXED ? EVALUATE_ESTIMATES : 1;
		for (int estimate = 0; estimate < estimates; estimate++) {
			struct evaluate_run *run = &c->runs[pool][estimate];
			struct sim_replay_config config = config_of(c, (enum evaluate_pool)pool);
			config.scaler.forecast = run->forecast = policy_forecast_new();
			int rc = policy_forecast_configure(run->forecast, forecast, zone, err);
			if (rc == 0)
				rc = sim_replay_new(&config, &run->replay, err);
			if (rc < 0)
				return rc;
		}
	}
	return 0;
}

int evaluate_run_add(const struct evaluate_comparison *c, struct evaluate_run *run,
                     struct sim_logged query, struct err *err)
{
	return run->replay ? sim_replay_add(run->replay, simulated(c, query), err) : 0;
}

int evaluate_run_sum(const struct evaluate_comparison *c, struct evaluate_run *run, bool last,
                     struct err *err)
{
	const double speed = (double)c->settings.speed;
	if (!run->replay)
		return 0;
	int rc = sim_replay_advance(run->replay, (c->until_ms - c->from_ms) * c->settings.speed,
	                            err);
	if (rc < 0)
		return rc;
	const struct sim_replay_figures period = sim_replay_figures(run->replay);
	if (last && (rc = sim_replay_drain(run->replay, err)) < 0)
		return rc;
	struct sim_replay_figures *f = &run->figures;
	*f = sim_replay_figures(run->replay);
	f->n_samples = period.n_samples;
	f->node_hours = period.node_hours / speed;
	f->pod_hours = period.pod_hours / speed;
	f->response_p50_s /= speed;
	f->response_p95_s /= speed;
	f->response_mean_s /= speed;
	f->waited_hours /= speed;
	return 0;
}
