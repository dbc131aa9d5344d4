/* Statements and imports need a JSON body or PUT, which browsers send across sites only after a CORS preflight that is never granted.
 * This check also covers a proxy that grants it. */
#include "engine/server/http/workbench.h"

bool front_rejects_site(struct http_req *r)
{
	const bool rejects = str_ends(str_of(http_req_header(r, "Sec-Fetch-Site")), "-site");
	if (rejects)
		http_answer_error(r, 403, "requests from other sites are not allowed");
	return rejects;
}
