import type { WithLater } from 'synod/internal/core'
import type * as current from '../../../simulation/world.ts'

// A wrapper or a test double that was written for an earlier release lacks `compact`.

export interface World extends WithLater<current.World, 'compact'> {}
