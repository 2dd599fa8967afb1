import type { Model, ModelRenaming, ModelState } from '../model.ts'
import { permutations } from '../symmetry.ts'

/** The state of a resource manager. */
type Manager = 'working' | 'prepared' | 'committed' | 'aborted'

/** The transaction manager, with the resource managers that it knows to be prepared. */
interface Transaction {
  readonly state: 'init' | 'committed' | 'aborted'
  readonly prepared: readonly number[]
}

type Message = { readonly type: 'prepared'; readonly manager: number } | { readonly type: 'commit' | 'abort' }

type State = ModelState<Manager, Transaction, Message>

/**
 * Two-phase commit, as Gray and Lamport specify it ("Consensus on Transaction Commit", 2006). Messages are never
 * removed.
 */
export function twoPhaseCommit(managers: number, symmetric = false): Model<Manager, Transaction, Message> {
  const ids = Array.from({ length: managers }, (_, i) => i)
  const processes = ids.map((): Manager => 'working')

  return {
    initial: [{ processes, shared: { state: 'init', prepared: [] }, messages: [] }],
    // `take` declares each action that is enabled in this state. The resource managers are the processes, and the
    // transaction manager is the shared state.
    actions({ processes: states, shared: transaction, messages }, take) {
      const isSent = (type: 'commit' | 'abort'): boolean => messages.some((message) => message.type === type)
      if (transaction.state === 'init') {
        if (transaction.prepared.length === managers)
          take('the transaction manager commits', {
            shared: { ...transaction, state: 'committed' },
            sends: [{ type: 'commit' }],
          })
        take('the transaction manager aborts', {
          shared: { ...transaction, state: 'aborted' },
          sends: [{ type: 'abort' }],
        })
      }

      for (const [i, state] of states.entries()) {
        const hasSentPrepared = messages.some((message) => message.type === 'prepared' && message.manager === i)
        if (transaction.state === 'init' && hasSentPrepared) {
          const prepared = [...new Set([...transaction.prepared, i])].toSorted((a, b) => a - b)
          take(`the transaction manager hears that ${i} is prepared`, { shared: { ...transaction, prepared } })
        }

        if (state === 'working') {
          take(`${i} prepares`, { process: [i, 'prepared'], sends: [{ type: 'prepared', manager: i }] })
          take(`${i} chooses to abort`, { process: [i, 'aborted'] })
        }

        if (isSent('commit')) take(`${i} hears of the commit`, { process: [i, 'committed'] })
        if (isSent('abort')) take(`${i} hears of the abort`, { process: [i, 'aborted'] })
      }
    },
    properties: [consistent, { kind: 'sometimes', name: 'all commit', seen: allManagersAre('committed') }],
    ...(symmetric && { symmetry: permutations(managers).slice(1).map(renaming) }),
  }
}

const consistent = {
  kind: 'always',
  name: 'consistent',
  broken: ({ processes }: State) =>
    processes.includes('committed') && processes.includes('aborted')
      ? 'one resource manager has committed and another one has aborted'
      : undefined,
} as const

function allManagersAre(state: Manager): (world: State) => boolean {
  return ({ processes }) => processes.every((process) => process === state)
}

/** The specification never compares resource managers, so they may be renamed. */
function renaming(order: readonly number[]): ModelRenaming<Manager, Transaction, Message> {
  const number = (manager: number): number => order[manager] ?? manager
  return {
    number,
    process: (process) => process,
    shared: ({ state, prepared }) => ({ state, prepared: prepared.map(number).toSorted((a, b) => a - b) }),
    message: (message) => (message.type === 'prepared' ? { ...message, manager: number(message.manager) } : message),
  }
}
