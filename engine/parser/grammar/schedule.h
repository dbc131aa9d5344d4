/* The properties that sql_parse_schedule() adds. */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_SCHEDULE_H
#define ROOST_ENGINE_PARSER_GRAMMAR_SCHEDULE_H

#define SQL_SCHEDULE_START "roost.mv_start" /* the time in START (…), as it was written */

#endif
