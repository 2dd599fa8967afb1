import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { switchableSource } from './switchable-source.ts'

const text = `const unit = '§'
const add = (a) => (b) => a + b
const pair = (a) => ({ a, b: 2 })
function run(first = 1) {
  const unit = 'm'
  const { a, b } = pair(first)
  return [a, b].map((n) => { return add(n)(10) }).join(unit)
}
run()`

/** Mutations as old and new text: those within one function body, and those that are not. */
const inBodies = {
  'a + b': 'a - b',
  '(b) =>': '(_, b = 5) =>',
  'b: 2': 'b: 3',
  "const unit = 'm'": '',
  '10': '20',
  'pair(first)': 'pair(7)',
}
const elsewhere = { '§': '$', 'first = 1': 'first = 2', 'a + b\n': 'a + b, c = 1\n', join: '{{' }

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
  const run = (on?: number): unknown =>
    runInNewContext(texts[module] ?? '', { mutantSwitches: { isOn: (number: number) => number === on } })

  expect(new Set([...switches.keys()].map(({ old }) => old))).toEqual(new Set(Object.keys(inBodies)))
  expect(run()).toBe('11m12')
  for (const [mutation, on] of switches) expect(run(on)).toBe(runInNewContext(text.replace(mutation.old, mutation.new)))
})
