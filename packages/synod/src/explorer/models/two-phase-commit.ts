import type { Model, ModelRenaming, ModelState } from '../model.ts'
import { permutations } from '../symmetry.ts'

/** The state of a resource manager, which is one participant of the transaction. */
type Manager = 'working' | 'prepared' | 'committed' | 'aborted'

/**
 * The state of the transaction manager, which coordinates. `prepared` lists the resource managers it has heard from.
 */
interface Transaction {
  readonly state: 'init' | 'committed' | 'aborted'
  readonly prepared: readonly number[]
}

type Message = { readonly type: 'prepared'; readonly manager: number } | { readonly type: 'commit' | 'abort' }

/** The resource managers are the `processes`, and the transaction manager is the `shared` part of the state. */
type State = ModelState<Manager, Transaction, Message>

/**
 * Two-phase commit, as Gray and Lamport specify it ("Consensus on Transaction Commit", 2006). Messages are never
 * removed, so each may be received any number of times. `symmetric` merges states that differ only in how the resource
 * managers are numbered.
 */
export function twoPhaseCommit(managers: number, symmetric = false): Model<Manager, Transaction, Message> {
  const ids = Array.from({ length: managers }, (_, i) => i)
  const processes = ids.map((): Manager => 'working')

  return {
    initial: [{ processes, shared: { state: 'init', prepared: [] }, messages: [] }],
    // `take` declares each action that is enabled in this state, with its name and its changes. `process: [i, next]`
    // gives resource manager i a new state.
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
    // The first permutation is the one that changes nothing.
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

function allManagersAre(wanted: Manager): (state: State) => boolean {
  return ({ processes }) => processes.every((process) => process === wanted)
}

/** Gives each resource manager i the number `order[i]`. The specification treats them all alike, so this is safe. */
function renaming(order: readonly number[]): ModelRenaming<Manager, Transaction, Message> {
  const number = (manager: number): number => order[manager] ?? manager
  return {
    number,
    process: (process) => process,
    shared: ({ state, prepared }) => ({ state, prepared: prepared.map(number).toSorted((a, b) => a - b) }),
    message: (message) => (message.type === 'prepared' ? { ...message, manager: number(message.manager) } : message),
  }
}
