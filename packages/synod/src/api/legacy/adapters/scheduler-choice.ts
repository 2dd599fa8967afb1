import type { WithLater } from '../../../core/index.ts'
import type * as current from '../../../lab/flp/scheduler.ts'

// The type as the package exports it. `futures` is optional here, because it was added after the type was released.

export interface SchedulerChoice extends WithLater<current.SchedulerChoice, 'futures'> {}
