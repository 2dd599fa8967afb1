import { expect, test } from 'vitest'
import { OneNode } from '../fixtures/one-node.ts'
import { NodeHome } from './replay-home.ts'
import { Replay } from './replay.ts'
import type { Line } from './transcript.ts'

// Goal: the replay of etcd's transcripts never counts a wrong response as correct or as not yet implemented. Method:
// made-up lines that are known not to match the API. A line is a request with its expected response, in which `$any`
// matches anything.

const put: Line = { op: 'KV/Put', request: { key: 'YQ==' }, response: { header: '$any' } }
const putWithWrongRevision: Line = { ...put, response: { header: { revision: '77' } } }

/**
 * Replays the lines of a transcript against a new member, and describes the verdict on each line. The verdict `not yet`
 * means that the server does not implement the request.
 */
async function outcomes(lines: readonly Line[]): Promise<string[]> {
  const home = new NodeHome(await new OneNode().start())
  try {
    const verdicts = await new Replay({ scenario: 'made-up', members: 1, lines }, home).run()
    return verdicts.map((verdict) => {
      if (verdict.outcome === 'not yet') return `not yet: ${verdict.feature}`
      if (verdict.outcome === 'failed') return `failed: ${verdict.why}`
      return verdict.unlike === undefined ? 'passed' : `passed, ${verdict.unlike}`
    })
  } finally {
    await home.close()
  }
}

test('a response that differs fails, and the difference is reported', async () => {
  const emptyKeyWithWrongCode: Line = {
    op: 'KV/Put',
    request: { key: '' },
    response: { error: { code: 5, message: 'etcdserver: key is not provided' } },
  }

  const [correct, wrongRevision, wrongCode] = await outcomes([put, putWithWrongRevision, emptyKeyWithWrongCode])

  expect(correct).toBe('passed')
  expect(wrongRevision).toContain('failed: ')
  // An empty store has revision 1, so the second put gets revision 3.
  expect(wrongRevision).toContain('.header.revision: "3" instead of "77"')
  expect(wrongCode).toBe('failed: .error.code: 3 instead of 5')
})

test('incidental differences are allowed, and reported', async () => {
  // A line is incidental if clients do not depend on etcd's exact response.
  const [only] = await outcomes([{ ...putWithWrongRevision, level: 'incidental' }])

  expect(only).toContain('passed, incidental: ')
})

/** The server has this method, but refuses this request with gRPC code 12, UNIMPLEMENTED. */
const refused: Line = { op: 'KV/RangeStream', request: { key: 'YQ==', sortOrder: 'DESCEND' } }

test('an unexpected code 12 does not pass', async () => {
  const [only] = await outcomes([{ ...refused, response: { header: '$any' } }])

  expect(only).toBe('not yet: KV/RangeStream')
})

test('an expected code 12 passes', async () => {
  const error = { code: 12, message: 'RangeStream does not support custom sort orders' }

  expect(await outcomes([{ ...refused, response: { error } }])).toEqual(['passed'])
})

test('a line that the replay does not understand fails', async () => {
  const lines: Line[] = [{ fact: 'the moon is round' }, { op: '@explode' }]

  const failure = expect.stringMatching(/^failed: the replay knows no/)

  expect(await outcomes(lines)).toEqual([failure, failure])
})
