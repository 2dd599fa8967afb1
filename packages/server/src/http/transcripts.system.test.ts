import { expect, test } from 'vitest'
import { OneNode } from '../../test/fixtures/one-node.ts'
import { NodeHome, settingsOf } from '../../test/conformance/replay-home.ts'
import { RealNode } from '../../test/fixtures/real-node.ts'
import { Replay } from '../../test/conformance/replay.ts'
import { scenarios } from '../../test/conformance/transcript.ts'

// Goal: an HTTP client cannot distinguish this server from etcd. Method: each scenario is a recording of requests to a
// real etcd over HTTP/1.1, with its responses. `Replay` sends the requests to a node, which `NodeHome` holds, and
// returns a verdict for each recorded line. Texts must match exactly.

for (const { what, Node } of [
  { what: 'the API alone', Node: OneNode },
  { what: 'a durable member', Node: RealNode },
]) {
  for (const scenario of scenarios('gateway')) {
    test(`${what}, ${scenario.scenario}: responds as etcd does`, async () => {
      const home = new NodeHome(await new Node(settingsOf(scenario)).start())
      try {
        const verdicts = await new Replay(scenario, home).run()

        expect(verdicts).toHaveLength(scenario.lines.length)
        expect(verdicts.filter(({ outcome }) => outcome !== 'passed')).toEqual([])
        // A line can pass although the response differs from etcd's. Its `unlike` is set then, and none may have that.
        const differing = verdicts.filter((verdict) => verdict.outcome === 'passed' && verdict.unlike !== undefined)
        expect(differing).toEqual([])
        // The node has logged no unexpected warning or error.
        expect(home.complaints).toEqual([])
      } finally {
        await home.close()
      }
    })
  }
}
