import http from 'node:http'
import { expect, test } from 'vitest'
import { plainServer } from '../../../../test/fixtures/simulation/plain-http.ts'
import { noClusterNoFaults, savedFs, timelineOf } from '../../../../test/fixtures/simulation/service-reports.ts'
import { simulateCluster } from '../../simulate-cluster.ts'

// The simulation follows each HTTP request, to aim faults at it and to show it in the timeline. `timelineOf` runs a
// scenario, and returns the report that lists its requests and output.

// The fault `lost-response` resets a connection just before it delivers the response to a write, such as a POST.
test('a lost response hits the write, and not a request that is answered sooner', async () => {
  await simulateCluster(noClusterNoFaults, async (world) => {
    // The server delays its response to a POST, so that the response to the GET is the first to arrive.
    await world.process('api', async () =>
      http
        .createServer(({ method }, response) => setTimeout(() => response.end(), method === 'POST' ? 2000 : 0))
        .listen(80),
    )

    await world.process('caller', async () => {
      world.inject('lost-response', 'caller')
      const [write, read] = await Promise.allSettled([fetch('http://api', { method: 'POST' }), fetch('http://api')])

      expect(write.status).toBe('rejected')
      expect(read.status).toBe('fulfilled')
    })
  })
})

test('the timeline shows the status of an unfinished response, and output through a saved function', async () => {
  const stdout = 1
  const timeline = await timelineOf(async (world) => {
    // `savedFs` has copies of the functions of `node:fs` from before the simulation began, as a library may keep them.
    const printReady = (): number => savedFs.writeSync(stdout, 'ready')
    await world.process('web', async () => plainServer().listen(80, printReady))
    // This path sends the headers, and never finishes the body.
    await fetch('http://web/stall')
  })

  expect(timeline).toMatch(/web +ready/)
  expect(timeline).toContain('GET http://web/stall → 200, with the body still in progress')
})
