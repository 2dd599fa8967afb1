import { expectTypeOf, test } from 'vitest'
import { reply, type Machine } from '../index.ts'

// Goal: the compiler reports common mistakes in `apply`. `tsc` checks this file, and fails at an unused expectation.

/** Infers a machine's types as `replicate` does. */
function define<State, Command, Result>(machine: Machine<State, Command, Result>): Machine<State, Command, Result> {
  return machine
}

const initial = (): { hits: number; note?: string } => ({ hits: 0 })

test('mistakes in apply are type errors', () => {
  // @ts-expect-error -- async
  define({ initial, apply: async (state, add: number) => ({ hits: state.hits + add }) })
  // @ts-expect-error -- no return
  define({ initial, apply: (state, add: number) => void (state.hits + add) })
  // @ts-expect-error -- no return in one branch
  define({ initial, apply: (state, add: number) => (add > 0 ? state : undefined) })
  // @ts-expect-error -- a misspelled field in place of the right one
  define({ initial, apply: (state, add: number) => ({ hitz: state.hits + add }) })
  // @ts-expect-error -- a misspelled field beside the right one
  define({ initial, apply: (state, add: number) => ({ ...state, hitz: add }) })
  // @ts-expect-error -- the same in a reply
  define({ initial, apply: (state, add: number) => reply({ ...state, hitz: add }, null) })
  // @ts-expect-error -- swapped arguments
  define({ initial, apply: (state, add: number) => reply('ok', { hits: state.hits + add }) })

  const counter = define({ initial, apply: (state, note: string) => reply({ ...state, note }, 1) })
  expectTypeOf(counter.apply(initial(), '').answer).toEqualTypeOf<number>()
})

type Door = { open: true; by: string } | { open: false } | null

function fromReducer<State, Command>(first: State, reduce: (state: State, command: Command) => State) {
  const machine: Machine<State, Command, State> = { initial: () => first, apply: reduce }
  return define(machine)
}

test('dictionaries, unions, arrays and generic machines are accepted', () => {
  define({ initial: () => ({}), apply: (state, name: string) => ({ ...state, [name]: 1 }) })
  define({ initial: (): Record<string, number> => ({}), apply: (state, n: number) => ({ ...state, n, [n]: n }) })
  define({ initial: () => ({ a: 0, b: 0 }), apply: (state, name: 'a' | 'b') => ({ ...state, [name]: 1 }) })
  define({ initial: (): Door => null, apply: (_, by: string) => ({ open: true as const, by }) })
  define({ initial: (): readonly string[] => [], apply: (state, name: string) => [...state, name] })
  define({ initial: (): ReadonlySet<string> => new Set(), apply: (state, name: string) => new Set([...state, name]) })
  expectTypeOf(fromReducer(0, (sum, add: number) => sum + add)).toEqualTypeOf<Machine<number, number, number>>()
})
