import threads from 'node:worker_threads'
import { renewalProgram } from '@synod/client/internal/cluster'
import { dataDirectories } from 'synod/internal/runtime'
import { machineOf } from '../os/machine.ts'
import { running } from '../os/process.ts'
import { redirectDns } from './network/dns.ts'
import { redirectFetch } from './network/fetch.ts'
import { redirectHttpClient } from './network/http-client.ts'
import { redirectHttpServer } from './network/http-server.ts'
import { redirectLifecycle } from './lifecycle.ts'
import { redirectNet } from './network/net.ts'
import { redirectOutput } from './output.ts'
import { redirect, replace } from './redirect.ts'
import type { Original } from './redirect.ts'
import { refuseRealOperations } from './refusals.ts'
import { startThreadIn } from './threads.ts'
import { redirectZlib } from './zlib.ts'

/**
 * Patches Node.js so that the I/O of a simulated process is either simulated or refused. Code outside the simulation is
 * not affected.
 */
export function redirectIo(): void {
  refuseRealOperations()
  redirectOutput()
  redirectLifecycle()
  redirectDns()
  redirectNet()
  redirectHttpServer()
  redirectHttpClient()
  redirectFetch()
  redirectZlib()
  redirectDataDirectories()
  disableLeaseRenewalThread()
  redirectWorkers()
}

/**
 * Cluster members and `replicate()` open their data directories through the object `dataDirectories`. This gives them
 * a directory on the simulated disk of their machine.
 */
function redirectDataDirectories(): void {
  redirect(dataDirectories, 'lock', async (process, path: string) => machineOf(process).storage.lock(path, process))

  // A simulated directory has no path in the real file system.
  redirect(dataDirectories, 'nativePath', () => undefined)
}

/**
 * Synod's client normally renews its leases in a worker thread, which cannot be simulated. If the client does not find
 * that thread's program, as in a bundled application, it renews them on the event loop. So we hide the program.
 */
function disableLeaseRenewalThread(): void {
  redirect(renewalProgram, 'find', () => undefined)
}

/** In a simulated process, `new Worker(source)` creates a simulated thread, or is refused. */
function redirectWorkers(): void {
  const workers: ProxyHandler<Original> = {
    construct: (original, args: [source: unknown], target) => {
      const process = running.getStore()
      if (process === undefined) return Reflect.construct(original, args, target) as object

      return startThreadIn(process, ...args)
    },
  }
  replace(threads, 'Worker', (original) => new Proxy(original, workers))
}
