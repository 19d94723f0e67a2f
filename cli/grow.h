/* Arrays in an arena that grow by one. */
#ifndef CLI_GROW_H
#define CLI_GROW_H

#include "base/grow.h"

#endif
