import { join } from 'node:path'
import { expect, test } from 'vitest'
import { filesOf } from './tidy.ts'

// Goal: code that depends on the engine reads its fault model. Method: outside packages/synod/src/assembly, the
// source may quote an engine's name only to name something, never in a comparison, a switch or a table. In the
// exercises and the simulator's introductions, `raft` is the name of a topic, and selects no engine.

const quotedName = /['"](?:raft|multi-paxos|pbft)['"]/
/** The paths of the files in which `raft` is a topic. */
const topicFiles = /\/exercise\/|\/reports\/introductions\.ts$/
/** A line that only sets a name, such as `name: 'pbft',` or `const defaultEngine = 'raft'`. */
const namesSomething = /(?:\bname:|\bprotocol:|\bpicture:|\bdefault\w+ =) '[\w-]+',?$/

function usesEngineName(line: string): boolean {
  const isComment = /^\s*(?:\/\/|\/?\*)/.test(line)
  return quotedName.test(line) && !namesSomething.test(line) && !isComment
}

test('no source outside the engine descriptions depends on the name of an engine', () => {
  const sources = filesOf(join(import.meta.dirname, '..')).filter(
    ({ path }) =>
      /^packages\/\w+\/src\/(?!assembly\/).*\.tsx?$/.test(path) && !path.includes('.test.') && !topicFiles.test(path),
  )
  expect(sources.map(({ path }) => path)).toContain('packages/server/src/config/resolve-config.ts')

  const found = sources.flatMap(({ path, text }) =>
    text.split('\n').flatMap((line, i) => (usesEngineName(line) ? [`${path}:${i + 1}`] : [])),
  )

  expect(found).toEqual([])
})

test.each([
  ["if (engine !== 'pbft') return", true],
  ["case 'raft':", true],
  ["['raft', 'pbft'].includes(engine)", true],
  ["const sizes = { raft: 3, 'multi-paxos': 3, pbft: 4 }", true],
  ["  name: 'pbft',", false],
])('%s depends on the name: %s', (line, expected) => {
  expect(usesEngineName(line)).toBe(expected)
})
