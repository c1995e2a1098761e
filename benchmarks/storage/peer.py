"""Transfers checkpoints with boto3's transfer manager, as `aws s3 cp --recursive` does.

Each input line is a JSON array [direction, prefix, folder]. The reply is the transfer's seconds,
which exclude the start of Python and of the client.
"""

import json
import sys
import time
from pathlib import Path

import boto3
from boto3.s3.transfer import TransferConfig, create_transfer_manager

BUCKET = "kernels"


def main() -> None:
    client = boto3.client("s3")
    for line in sys.stdin:
        direction, prefix, folder = json.loads(line)
        start = time.perf_counter()
        with create_transfer_manager(client, TransferConfig()) as manager:
            if direction == "upload":
                futures = [
                    manager.upload(str(file), BUCKET, f"{prefix}/{file.name}")
                    for file in Path(folder).iterdir()
                ]
            else:
                listed = client.list_objects_v2(Bucket=BUCKET, Prefix=prefix + "/")["Contents"]
                futures = [
                    manager.download(BUCKET, each["Key"], f"{folder}/{Path(each['Key']).name}")
                    for each in listed
                ]
            for future in futures:
                future.result()
        print(time.perf_counter() - start, flush=True)


if __name__ == "__main__":
    main()
