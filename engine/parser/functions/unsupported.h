/* StarRocks' functions that Roost lacks by design. Thread: constant data. */
#ifndef ROOST_ENGINE_PARSER_FUNCTIONS_UNSUPPORTED_H
#define ROOST_ENGINE_PARSER_FUNCTIONS_UNSUPPORTED_H

/* A sentence with the reason and the alternative; NULL for any other name. */
const char *plan_function_unsupported(const char *name);

#endif
