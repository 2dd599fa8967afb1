import { testAgainstBruteForce } from '../../test/fixtures/history/brute-force-comparison.ts'
import { flip, oneIn, pick } from '../../test/fixtures/history/random-histories.ts'
import { choose } from '../core/index.ts'
import { keyValue, lock, nondeterministicRegister, queue, register, set } from './index.ts'
import type {
  KeyValueOperation,
  LockOperation,
  Model,
  QueueOperation,
  RegisterOperation,
  SetOperation,
  SubsetOperation,
} from './index.ts'

// Compares Synod's linearizability checkers with a brute-force search that follows the definition directly, on small
// random histories of the simple models. `SEEDS=50000 npx vitest run brute-force` runs more histories.
//
// Each test describes its workload: how to draw an operation, its correct result, and a result that may be wrong. An
// operation that has nothing to return has the result null.

/** Returns `model.answer`, the model's own function for computing the correct result. Not every model has one. */
function answerOf<Operation, Result, State>(
  model: Model<Operation, Result, State>,
): (state: State, operation: Operation) => Result {
  const answer = model.answer?.bind(model)
  if (answer === undefined) throw new Error(`${model.name} does not implement answer()`)
  return answer
}

testAgainstBruteForce('a register with compare-and-set', {
  model: register(0),
  randomOperation: (random): RegisterOperation => {
    const type = pick(random, ['read', 'write', 'cas'])
    if (type === 'read') return { type }
    if (type === 'write') return { type, value: choose(random, 2) }
    return { type, from: choose(random, 3), to: choose(random, 3) }
  },
  correctResult: answerOf(register(0)),
  randomResult: ({ type }, random) => {
    if (type === 'read') return choose(random, 3)
    return type === 'write' ? null : flip(random)
  },
})

testAgainstBruteForce('a key-value store', {
  model: keyValue(),
  randomOperation: (random): KeyValueOperation => {
    const key = oneIn(random, 4) ? 'j' : 'k'
    const type = pick(random, ['get', 'put', 'append'])
    if (type === 'get') return { type, key }
    return { type, key, value: flip(random) ? 'x' : 'y' }
  },
  correctResult: answerOf(keyValue()),
  randomResult: ({ type }, random) => (type === 'get' ? pick<string>(random, ['', 'x', 'y', 'xy', 'xx']) : null),
})

testAgainstBruteForce('a set', {
  model: set(),
  randomOperation: (random): SetOperation => {
    const type = pick(random, ['read', 'add', 'remove'])
    return type === 'read' ? { type } : { type, value: choose(random, 3) }
  },
  correctResult: (state, { type }) => (type === 'read' ? state : null),
  randomResult: ({ type }, random) => (type === 'read' ? [0, 1, 2].filter(() => flip(random)) : null),
})

testAgainstBruteForce('a queue', {
  model: queue(),
  randomOperation: (random): QueueOperation =>
    flip(random) ? { type: 'enqueue', value: choose(random, 3) } : { type: 'dequeue' },
  correctResult: answerOf(queue()),
  randomResult: ({ type }, random) => (type === 'enqueue' ? null : pick<number | null>(random, [null, 0, 1, 2])),
})

testAgainstBruteForce('a lock', {
  model: lock(),
  randomOperation: (random): LockOperation => ({
    type: flip(random) ? 'acquire' : 'release',
    holder: flip(random) ? 'a' : 'b',
  }),
  correctResult: answerOf(lock()),
  randomResult: (_, random) => flip(random),
})

// This register stores an arbitrary subset of each list that is written to it. So the model's state is a list of all
// the contents that the register may have, and a correct read may return any of them.
testAgainstBruteForce('a nondeterministic register', {
  model: nondeterministicRegister(),
  randomOperation: (random): SubsetOperation => {
    const type = pick(random, ['put-any', 'get-any', 'get-all'])
    return type === 'put-any' ? { type, value: [0, 1].filter(() => flip(random)) } : { type }
  },
  correctResult: (possibleContents, { type }, random) => (type === 'put-any' ? null : pick(random, possibleContents)),
  randomResult: ({ type }, random) => (type === 'put-any' ? null : [0, 1].filter(() => flip(random))),
})
