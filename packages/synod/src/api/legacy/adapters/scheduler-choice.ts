import type { WithLater } from '../../../core/index.ts'
import type * as current from '../../../lab/flp/scheduler.ts'

export interface SchedulerChoice extends WithLater<current.SchedulerChoice, 'futures'> {}
