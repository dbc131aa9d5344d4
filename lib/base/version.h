/* The version of the programs, charts, images and packages. After a change, run e2e/tools/charts. Keep this header out of widely included
 * headers, so that a new version recompiles few objects. */
#pragma once

#define ROOST_VERSION "0.5.0"
