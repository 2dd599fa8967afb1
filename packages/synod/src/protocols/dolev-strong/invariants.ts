import type { FinalProperty } from '../lock-step/index.ts'
import type { DolevStrongState } from './dolev-strong.ts'

/**
 * A node "extracts" each value that it sees with valid signatures, and decides a value only if it has extracted no
 * other. So agreement depends on this: after the last round, all honest nodes have extracted the same value, or none,
 * or two each. In the last case it does not matter which two.
 */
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
