import { paths, putRequest, rangeRequest } from '../etcd-api.ts'
import { median } from '../median.ts'
import { callTimeoutMs, paced, type Figure, type Members } from './workload.ts'

const perSecond = 20
const seconds = 4
const value = 'x'.repeat(256)

/** Puts and gets in turn at the leader of a new cluster, too few for V8 to optimize their code. */
export async function latency([leader]: Members): Promise<Figure[]> {
  const puts: number[] = []
  const gets: number[] = []
  await paced(perSecond, seconds, async (n) => {
    const began = performance.now()
    if (n % 2 === 0) await leader.endpoint.call(paths.put, putRequest('quiet', value), callTimeoutMs)
    else await leader.endpoint.call(paths.range, rangeRequest({ key: 'quiet' }), callTimeoutMs)
    const times = n % 2 === 0 ? puts : gets
    times.push(performance.now() - began)
  })
  return [
    { name: `Median put at ${perSecond} requests per second, ms`, value: median(puts), target: { atMost: 1 } },
    { name: `Median get at ${perSecond} requests per second, ms`, value: median(gets), target: { atMost: 1 } },
  ]
}
