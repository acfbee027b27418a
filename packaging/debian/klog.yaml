# The settings of klog.service. Only root and the group klog may read this file.
#
#   klog serve --config /etc/klog/klog.yaml --check    checks it
#   klog serve --print-config                          lists all keys
#   klog init --peers HOST,... --to DIR                writes the files of a secured cluster

node.id: 1
# Only for clients on this machine.
listeners: PLAINTEXT://localhost:9092
