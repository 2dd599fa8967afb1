// `SchedulerChoice` describes a step of the adversary that keeps a protocol from deciding in the FLP demonstration. The
// field `futures` was added after the type was released, so a program that builds such a value would no longer compile
// if the field were required. The package therefore exports this type in place of the current one.
//
// `WithLater<Type, Names>` lets an object omit the named members, while code that reads them still sees them as
// present.

import type { WithLater } from '../../../core/index.ts'
import type * as current from '../../../lab/flp/scheduler.ts'

export interface SchedulerChoice extends WithLater<current.SchedulerChoice, 'futures'> {}
