import threads from 'node:worker_threads'
import { renewalProgram } from '@synod/client/internal/cluster'
import { dataDirectories } from 'synod/internal/runtime'
import { machineOf } from '../os/machine.ts'
import { running } from '../os/process.ts'
import { redirectDns } from './dns.ts'
import { redirectFetch } from './fetch.ts'
import { redirectHttpClient } from './http-client.ts'
import { redirectHttpServer } from './http-server.ts'
import { redirectLifecycle } from './lifecycle.ts'
import { redirectNet } from './net.ts'
import { redirectOutput } from './output.ts'
import { redirect, replace } from './redirect.ts'
import type { Original } from './redirect.ts'
import { refuseRealOperations } from './refusals.ts'
import { startThreadIn } from './threads.ts'
import { redirectZlib } from './zlib.ts'

/** Simulates or refuses the I/O of simulated processes. `intercept` calls this before the first seed. */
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

  // Members and `replicate()` keep their data on the machine's simulated disk.
  redirect(dataDirectories, 'lock', async (process, path: string) => machineOf(process).storage.lock(path, process))
  redirect(dataDirectories, 'nativePath', () => undefined)

  // The client would renew its leases in a worker thread. If it does not find that thread's program, it renews them on
  // the event loop, as it does in a bundled application.
  redirect(renewalProgram, 'find', () => undefined)

  const workers: ProxyHandler<Original> = {
    construct: (original, values: [unknown], target) => {
      const process = running.getStore()
      return process === undefined
        ? (Reflect.construct(original, values, target) as object)
        : startThreadIn(process, ...values)
    },
  }
  replace(threads, 'Worker', (original) => new Proxy(original, workers))
}
