import { expect, test, vi } from 'vitest'
import { explore } from '../../../test/fixtures/study/explore-command.ts'
import { temporaryPath } from '../../../test/fixtures/study/temporary-path.ts'

// If the model checker, `synod explore`, stops before it has visited every state, it says why and what it has left out.
// `--artefact` keeps any counterexample out of the working directory.

/** What an incomplete search says about the states that it has found, but has not continued from. */
const unexploredSuccessors = /Not explored:\n {2}the successors of [\d,]+ states?/

test('random walks report an incomplete search', async () => {
  const randomWalks = ['raft', '--order', 'random', '--max-states', '500']

  const { code, stdout } = await explore(...randomWalks, '--json', '--artefact', temporaryPath('r.json'))

  expect(code).toBe(0)
  expect(JSON.parse(stdout)).toMatchObject({ model: 'raft', complete: false })
})

test('a search that stops at --max-states is reported as incomplete', async () => {
  const { stdout } = await explore('raft', '--max-states', '500', '--artefact', temporaryPath('r.json'))

  expect(stdout).toMatch(unexploredSuccessors)
  expect(stdout).toMatch(/\nNo violation so far, but the search is incomplete: stopped at --max-states\.\n$/)
})

test('Ctrl-C exits with 130 and reports partial results', async () => {
  const listenersBefore = process.listenerCount('SIGINT')
  // With these bounds, the search is far too large to finish first.
  const search = explore('raft', '--crashes', '2', '--elections', '9', '--artefact', temporaryPath('i.json'))

  // Wait until the search has installed its signal handler.
  await expect.poll(() => process.listenerCount('SIGINT')).toBeGreaterThan(listenersBefore)
  process.emit('SIGINT')

  const { code, stdout } = await search
  expect(code).toBe(130)
  expect(stdout).toMatch(/Checked [\d,]+ distinct states?/)
  expect(stdout).toMatch(unexploredSuccessors)
  expect(stdout).toMatch(/\nNo violation so far, but the search is incomplete: interrupted\.\n$/)
})

test('running out of memory exits with 3', async () => {
  // A search keeps its states in `Int32Array`s. To imitate a lack of memory, let the allocation of a large one fail.
  const LimitedInt32Array = new Proxy(Int32Array, {
    construct(RealInt32Array, [length]: [number]) {
      if (length > 65_536) throw new RangeError('Array buffer allocation failed')
      return new RealInt32Array(length)
    },
  })
  vi.stubGlobal('Int32Array', LimitedInt32Array)

  try {
    const exhaustive = await explore('raft', '--artefact', temporaryPath('m.json'))
    expect(exhaustive.code).toBe(3)
    expect(exhaustive.stdout).toMatch(unexploredSuccessors)
    expect(exhaustive.stdout).toMatch(/\nNo violation so far, but the search is incomplete: out of memory\.\n$/)

    const randomWalks = await explore('raft', '--order', 'random', '--artefact', temporaryPath('m.json'))
    expect(randomWalks.code).toBe(3)
    expect(randomWalks.stdout).toContain('Not explored:\n  states that the walks did not reach')
  } finally {
    vi.unstubAllGlobals()
  }
})
