/* The properties that sql_parse_schedule() adds. */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_SCHEDULE_H
#define ROOST_ENGINE_PARSER_GRAMMAR_SCHEDULE_H

#include <stdint.h>

#define SQL_SCHEDULE_START "roost.mv_start" /* the time in START (…), as it was written */
#define SQL_SCHEDULE_UNIT "roost.mv_unit"   /* of EVERY, such as DAY */
/* sql_mv_trigger_state() when a view was created DEFERRED; "0" if ALTER declared that, which defers nothing. */
#define SQL_MV_DEFERRED "roost.mv_deferred"

/* The unit in which to show an interval of *count seconds, to which it is converted: the declared one, or else the largest that fits. */
const char *sql_schedule_unit(const char *declared, int64_t *count);

#endif
