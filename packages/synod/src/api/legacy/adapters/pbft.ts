import * as current from '../../../protocols/pbft/pbft.ts'
import { distrustOf, type Distrust } from './engine.ts'

export class Pbft extends current.Pbft {
  /** @deprecated Use the methods of `ByzantineEngine`. */
  readonly distrust: Distrust = distrustOf(this)
}
