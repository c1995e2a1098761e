"""Tasks that do nothing, as each of these dispatchers' documentation does many small ones.

    peers.py ray|dask|hyperqueue JOBS
    peers.py hq JOBS PROGRAM
"""
import json
import os
import subprocess
import sys
import tempfile
import time

PAYLOAD, RESULT = b"i" * 256, b"o" * 512


def nothing(_):
    return RESULT


def report(rate, times):
    times.sort()
    at = lambda share: 1e3 * times[int(share * (len(times) - 1))]
    print(json.dumps({"jobs_per_s": rate, "p50_ms": at(0.5), "p99_ms": at(0.99)}))


def ray_(jobs):
    """Actors that live on, with calls in flight: the fastest of Ray's ways for small tasks."""
    import ray
    ray.init(num_cpus=os.cpu_count(), log_to_driver=False, include_dashboard=False)

    @ray.remote
    class Worker:
        def run(self, payload):
            return nothing(payload)

    workers = [Worker.remote() for _ in range(os.cpu_count())]
    ray.get([worker.run.remote(PAYLOAD) for worker in workers])
    began = time.perf_counter()
    ray.get([workers[i % len(workers)].run.remote(PAYLOAD) for i in range(jobs)])
    rate = jobs / (time.perf_counter() - began)
    times = []
    for i in range(500):
        began = time.perf_counter()
        ray.get(workers[i % len(workers)].run.remote(PAYLOAD))
        times.append(time.perf_counter() - began)
    report(rate, times)


def dask(jobs):
    from distributed import Client, LocalCluster
    with LocalCluster(n_workers=os.cpu_count(), threads_per_worker=1, dashboard_address=None) as cluster:
        with Client(cluster) as client:
            client.submit(nothing, PAYLOAD, pure=False).result()
            jobs = min(jobs, 10_000)
            began = time.perf_counter()
            client.gather(client.map(nothing, [PAYLOAD] * jobs, pure=False, batch_size=1000))
            rate = jobs / (time.perf_counter() - began)
            times = []
            for _ in range(300):
                began = time.perf_counter()
                client.submit(nothing, PAYLOAD, pure=False).result()
                times.append(time.perf_counter() - began)
            report(rate, times)


def hyperqueue(jobs):
    """Its tasks are programs, so that a process is started for each."""
    from hyperqueue import Job, LocalCluster
    with LocalCluster() as cluster:
        cluster.start_worker()
        client = cluster.client()
        jobs = min(jobs, 5_000)

        def run(count):
            job = Job()
            for _ in range(count):
                job.program(["/bin/true"])
            began = time.perf_counter()
            client.wait_for_jobs([client.submit(job)])
            return time.perf_counter() - began

        run(10)
        rate = jobs / run(jobs)
        report(rate, [run(1) for _ in range(50)])


def hq(jobs, program):
    """HyperQueue's own command: one array of tasks with an entry each. It assigns some twenty times a second, so its rate
    grows with the places that its worker claims; with thousands its server may crash. The best that ends counts. Its journal
    is written, and synced every 30 s; tasks have no results."""
    tries = [hq_with(min(jobs, 20_000), program, places) for places in (256, 1024, 2048, 4096, 8192) for _ in range(2)]
    if not any(tries):
        sys.exit("its tasks failed")
    report(*max(filter(None, tries)))


def hq_with(jobs, program, places):
    """Its rate and the times of single tasks, or None."""
    folder = tempfile.mkdtemp(dir=".")
    command = [program, "--server-dir", folder]

    def call(*words):
        subprocess.run([*command, *words], stdout=subprocess.DEVNULL, timeout=60, check=True)

    def run(count):
        with open("entries", "wb") as entries:
            entries.write((PAYLOAD + b"\n") * count)
        began = time.perf_counter()
        call("submit", "--wait", "--each-line", "entries", "--stdout", "none", "--stderr", "none", "/bin/true")
        return time.perf_counter() - began

    with subprocess.Popen([*command, "server", "start", "--host", "127.0.0.1", "--journal", f"{folder}.journal"]) as server:
        try:
            while server.poll() is None and subprocess.run([*command, "server", "info"], capture_output=True).returncode:
                time.sleep(0.1)
            subprocess.Popen([*command, "worker", "start", "--cpus", str(places), "--on-server-lost", "stop"])
            run(10)
            return jobs / run(jobs), [run(1) for _ in range(20)]
        except subprocess.SubprocessError:
            return None
        finally:
            server.kill()


if __name__ == "__main__":
    {"ray": ray_, "dask": dask, "hyperqueue": hyperqueue, "hq": hq}[sys.argv[1]](int(sys.argv[2]), *sys.argv[3:])
