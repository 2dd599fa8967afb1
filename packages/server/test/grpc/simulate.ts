import { closeAll } from '../../../synod/test/fixtures/grpc/sample-servers.ts'
import { inSimulatedTime } from '../fixtures/simulated-time.ts'

/** Runs a test on the library's sample gRPC servers in simulated time. They can be closed only within the simulation. */
export async function simulate(body: () => Promise<void>): Promise<void> {
  await inSimulatedTime(async () => {
    try {
      await body()
    } finally {
      await closeAll()
    }
  })
}
