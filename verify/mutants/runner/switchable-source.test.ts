import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { switchableSource } from './switchable-source.ts'

// `switchableSource` compiles many mutations into one copy of a module. Each gets a numbered switch, so that it can be
// turned on without loading the module again.

const text = `const unit = '§'
const add = (a) => (b) => a + b
const pair = (a) => ({ a, b: 2 })
function run(first = 1) {
  const unit = 'm'
  const { a, b } = pair(first)
  return [a, b].map((n) => { return add(n)(10) }).join(unit)
}
run()`

/** Mutations within one function body, each as old and new text. */
const inBodies = {
  'a + b': 'a - b',
  '(b) =>': '(_, b = 5) =>',
  'b: 2': 'b: 3',
  "const unit = 'm'": '',
  '10': '20',
  'pair(first)': 'pair(7)',
}
/** Mutations that cannot have a switch. */
const elsewhere = {
  '§': '$', // at the top level
  'first = 1': 'first = 2', // in a parameter
  'a + b\n': 'a + b, c = 1\n', // reaches past the end of a body
  join: '{{', // a syntax error
}

test('each switch has the same effect as its mutation, and a change outside a function body gets none', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-switches-'))
  const module = join(folder.path, 'module.js')
  writeFileSync(module, text)
  const mutations = Object.entries({ ...inBodies, ...elsewhere }).map(([old, changed]) => ({
    module,
    old,
    new: changed,
  }))

  const { texts, switches } = switchableSource(mutations)
  /** Runs the module with one switch on, or with none. */
  const run = (on?: number): unknown =>
    runInNewContext(texts[module] ?? '', { mutantSwitches: { isOn: (number: number) => number === on } })

  const switched = Array.from(switches.keys(), ({ old }) => old)
  expect(new Set(switched)).toEqual(new Set(Object.keys(inBodies)))
  expect(run(), 'the result without mutations').toBe('11m12')
  for (const [mutation, on] of switches) {
    const mutatedText = text.replace(mutation.old, mutation.new)
    expect(run(on)).toBe(runInNewContext(mutatedText))
  }
})
