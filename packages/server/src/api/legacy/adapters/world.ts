// `World` is the simulated cluster that `simulateCluster` passes to a test. Its method `compact` was added after the
// type was released. A wrapper or a test double that was written before then would no longer compile if `compact` were
// required, so the package exports this type in place of the current one.
//
// `WithLater<Type, Names>` lets an object omit the named members, while code that reads them still sees them as
// present.

import type { WithLater } from 'synod/internal/core'
import type * as current from '../../../simulation/world.ts'

export interface World extends WithLater<current.World, 'compact'> {}
