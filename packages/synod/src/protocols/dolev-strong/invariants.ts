import type { FinalProperty } from '../lock-step/index.ts'
import type { DolevStrongState } from './dolev-strong.ts'

/** Agreement depends on this: after the last round all honest nodes have extracted the same value, or two values each. */
export const sameExtracted: FinalProperty<DolevStrongState> = {
  name: 'all honest nodes have extracted the same value, or two each',
  broken: (finished) => {
    const [first] = finished
    if (first === undefined) return undefined

    const other = finished.find(({ state }) => describeExtracted(state) !== describeExtracted(first.state))
    if (other === undefined) return undefined
    return `${first.id} has extracted ${describeExtracted(first.state)}, but ${other.id} has extracted ${describeExtracted(other.state)}`
  },
}

function describeExtracted({ extracted }: DolevStrongState): string {
  return extracted.length === 2 ? 'two values' : (extracted[0] ?? 'nothing')
}
