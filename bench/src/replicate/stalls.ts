/** Prints the longest interval between two ticks of the event loop while `work` runs. */
export async function watch<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
  const began = performance.now()
  let cpu = process.threadCpuUsage()
  let time = began
  let cpuMax = 0
  let timeMax = 0
  const sample = (): void => {
    const { user, system } = process.threadCpuUsage(cpu)
    cpuMax = Math.max(cpuMax, (user + system) / 1000)
    timeMax = Math.max(timeMax, performance.now() - time)
    cpu = process.threadCpuUsage()
    time = performance.now()
  }

  const timer = setInterval(sample, 1)
  const result = await work()
  sample()
  clearInterval(timer)

  const seconds = ((time - began) / 1000).toFixed(1)
  console.log(
    `${name}: ${seconds} s, longest stall ${cpuMax.toFixed(0)} ms of CPU time (${timeMax.toFixed(0)} ms elapsed)`,
  )
  return result
}
